# The settings of the manual's site. build.py copies the pages in the layout of the source tree, and then runs MkDocs.
site_name: ghostnet
docs_dir: !ENV GN_MANUAL_PAGES
use_directory_urls: false
strict: true

theme:
  name: material
  custom_dir: theme
  font: false # The theme would load its fonts from the network.
  features: [navigation.tabs, navigation.sections, toc.integrate] # One side bar leaves more width for code.
extra:
  generator: false
extra_css: [manual.css]

plugins:
  - search:
      separator: '\s+' # An option such as --if-version remains one word.

markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # These anchors equal those of GitHub.

nav:
  - Start:
      - Overview: README.md
      - Install: docs/guides/install.md
      - docs/guides/two-machines.md
      - docs/guides/choosing.md
      - docs/guides/command-line.md
      - docs/guides/dashboard.md
      - docs/operate/troubleshooting.md
      - docs/reference/glossary.md
      - All pages: docs/README.md
      - Changelog: CHANGELOG.md
  - Run a swarm:
      - docs/guides/swarm.md
      - docs/recipes/fleet.md
      - docs/recipes/public-node.md
  - Store keys:
      - Guides:
          - docs/guides/spaces.md
          - docs/recipes/key-value-store.md
          - docs/recipes/nginx-upstreams.md
          - docs/recipes/one-machine.md
          - Publish and subscribe to messages: docs/guides/topics.md
          - docs/guides/worker-pool.md
      - Reference:
          - docs/reference/spaces.md
          - docs/reference/discovery.md
          - docs/reference/locks.md
          - docs/reference/health.md
          - docs/reference/redis.md
          - docs/reference/topics.md
  - Share files:
      - Guides:
          - docs/guides/send.md
          - docs/guides/browser.md
          - docs/guides/files.md
          - docs/guides/folders.md
          - docs/recipes/sync-a-folder.md
          - docs/recipes/distribute-a-release.md
          - docs/recipes/keep-three-copies.md
      - Reference:
          - docs/reference/send.md
          - docs/reference/files.md
          - docs/reference/follow.md
          - docs/reference/folders.md
  - Simulate churn:
      - Guides:
          - docs/guides/simulator.md
          - docs/guides/whole-nodes.md
          - examples/sim/groups/README.md
      - Reference:
          - docs/reference/simulator.md
          - docs/reference/whole-nodes.md
  - Operate:
      - Guides:
          - docs/operate/operating.md
          - docs/recipes/backups.md
          - docs/operate/security.md
          - docs/operate/upgrading.md
          - docs/operate/earlier-releases.md
          - docs/guides/access.md
          - Reach ssh and other ports: docs/guides/streams.md
          - docs/operate/fleet.md
          - docs/operate/network-and-nat.md
          - docs/guides/limits.md
      - Reference:
          - docs/reference/access.md
          - docs/reference/streams.md
          - docs/reference/threats.md
          - docs/reference/network.md
          - docs/reference/data-folder.md
          - docs/reference/building.md
          - docs/operate/platforms.md
  - Library:
      - Guides:
          - docs/library/README.md
          - docs/library/web-service.md
          - docs/library/http-client.md
          - docs/library/quic.md
          - docs/library/peer-program.md
          - docs/guides/python.md
          - docs/recipes/web-application.md
          - docs/reference/web-frameworks.md
          - docs/guides/javascript.md
          - examples/README.md
      - Reference:
          - generated/python.md
          - C library:
              - docs/reference/library/README.md
              - docs/reference/library/errors.md
              - docs/reference/library/ghostnet.md
              - docs/reference/library/http.md
              - docs/reference/library/http_client.md
              - docs/reference/library/http_proxy.md
              - docs/reference/library/http_server.md
              - docs/reference/library/log_event.md
              - docs/reference/library/log_sink.md
              - docs/reference/library/multipart.md
              - docs/reference/library/peer.md
              - docs/reference/library/quic.md
              - docs/reference/library/tls.md
              - docs/reference/library/types.md
              - docs/reference/library/util.md
              - docs/reference/library/web.md
              - docs/reference/library/websocket.md
  - Commands: generated/commands.md
  - Reference:
      - docs/reference/configuration.md
      - docs/reference/api.md
      - docs/reference/metrics-and-logs.md
  - Internals:
      - Design:
          - docs/design/architecture.md
          - docs/design/walks.md
          - docs/design/dht.md
          - docs/design/transport.md
          - docs/design/http.md
          - docs/design/storage-and-files.md
          - docs/design/spaces-and-topics.md
          - docs/design/folders.md
          - docs/design/access.md
          - docs/design/simulator.md
          - docs/design/whole-node-simulator.md
          - docs/design/measurements.md
          - docs/design/comparison.md
      - Protocol:
          - docs/protocol/README.md
          - docs/protocol/dht.md
          - docs/protocol/connections.md
          - docs/protocol/mainline.md
          - docs/protocol/codes.md
          - docs/protocol/files.md
          - docs/protocol/spaces.md
          - docs/protocol/locks.md
          - docs/protocol/topics.md
          - docs/protocol/access.md
      - Contributing:
          - DEVELOPERS.md
          - docs/TESTING.md
          - docs/SIZES.md
          - docs/RELEASING.md
          - SECURITY.md
