apiVersion: v1
kind: Service
{{ include "ghostnet.metadata" (dict "root" $ "labels" (dict "role" "peers")) }}
spec:
  clusterIP: None # The Service is headless, because each pod is a distinct peer.
  publishNotReadyAddresses: true # Pods must resolve each other before they are ready.
  selector: {app: {{ include "ghostnet.name" . }}}
  ports:
    - {name: peers, port: 4747, protocol: UDP}
    - {name: api, port: {{ splitList ":" .Values.settings.api | last }}}
{{- if .Values.tokens }}
---
apiVersion: v1
kind: Service
{{ include "ghostnet.metadata" (dict "root" $ "suffix" "-api") }}
spec:
  sessionAffinity: ClientIP # A client then reads its own writes.
  selector: {app: {{ include "ghostnet.name" . }}, api: clients}
  ports:
    - {name: api, port: 4780, targetPort: api}
    {{- if (.Values.tls).secret }}
    - {name: https, port: 4443, targetPort: https}
    {{- end }}
    {{- with include "ghostnet.redisPort" . }}
    - {name: redis, port: 6379, targetPort: {{ . }}}
    {{- end }}
{{- end }}
