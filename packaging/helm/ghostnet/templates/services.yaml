apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
spec:
  clusterIP: None # The Service is headless, because each pod is a distinct peer.
  publishNotReadyAddresses: true # Pods must resolve each other before they are ready.
  selector: {app: {{ .Release.Name }}}
  ports: [{name: peers, port: 4747, protocol: UDP}]
{{- if .Values.tokens }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-api
spec:
  sessionAffinity: ClientIP # A client then reads its own writes.
  selector: {app: {{ .Release.Name }}, api: clients}
  ports: [{name: api, port: 4780, targetPort: api}]
{{- end }}
