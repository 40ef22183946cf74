{{- if (.Values.admissionPolicy).enabled }}
{{- /* A new space, network or volume needs no rule, because it changes an immutable field. */}}
{{- $suffix := print "." .Release.Namespace ".ghostnet" -}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
{{ include "ghostnet.metadata" (dict "root" $ "suffix" $suffix "isClusterWide" true) }}
spec:
  matchConstraints:
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets, daemonsets]
        resourceNames: [{{ include "ghostnet.name" . }}, {{ include "ghostnet.name" . }}-owner]
  variables:
    - name: shrinks
      expression: object.spec.?replicas.orValue(0) < oldObject.spec.?replicas.orValue(0)
    - name: moves
      expression: object.metadata.?annotations.placement != oldObject.metadata.?annotations.placement
    - name: restartsOwner
      expression: object.metadata.?annotations['owner-pod'] != oldObject.metadata.?annotations['owner-pod']
    - name: addsFolder
      expression: >-
        [oldObject, object].map(workload, workload.spec.template.spec.containers[0].env.exists(
        variable, variable.name == 'GHOSTNET_SET_JOIN_FOLDER')) == [false, true]
  validations:
    - expression: "!((variables.shrinks || variables.moves) && variables.restartsOwner)"
      message: {{ include "ghostnet.departureError" . }}
    - expression: "!variables.addsFolder"
      message: a rolling update cannot add a folder, because no pod is ready until all pods have joined. {{ include "ghostnet.stopAdvice" . }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
{{ include "ghostnet.metadata" (dict "root" $ "suffix" $suffix "isClusterWide" true) }}
spec:
  policyName: {{ include "ghostnet.name" . }}{{ $suffix }}
  validationActions: [Deny]
  matchResources:
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: {{ quote .Release.Namespace }}}
{{- end }}
