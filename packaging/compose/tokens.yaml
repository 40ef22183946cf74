# Makes all nodes accept the limited tokens from `ghostnet secrets keys --token NAME=write`. Save this file as compose.override.yaml.
# A container sees a changed list only after `docker compose restart`.
services:
  owner: &tokens
    environment: {GHOSTNET_SET_API_TOKEN_LIST: /run/secrets/token-list.json}
    secrets: [token-list.json]
  keeper: *tokens
  node: *tokens

secrets:
  token-list.json: {file: keys/token-list.json}
