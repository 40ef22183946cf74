# Runs a ghostnet node in a container. Podman keeps the image's health check only with --format docker.
#
#   podman build --format docker -f packaging/container/Dockerfile -t ghostnet .
#   podman run -d --name node -p 4747:4747/udp -v ghostnet:/data ghostnet --announce 203.0.113.7:4747
#   podman exec node ghostnet id
#
# The node sees only the container's address, so set --announce to the address of the published port. Pass other
# options after the image name, or set them in /data/ghostnet/config.ini. The node's identity is stored in /data, so never
# mount that volume in two containers. To upgrade, remove the container and run the new image with the same volume.
#
# This image was tested with Podman 4.3 and runc, also with a read-only root and without capabilities. Docker accepts the
# same commands without --format, but was not tested.
FROM debian:13-slim AS build
COPY . /src
RUN apt-get update && apt-get install -y --no-install-recommends devscripts equivs \
    && cd /src && mk-build-deps --install --remove --tool 'apt-get -y --no-install-recommends' debian/control \
    && DEB_BUILD_OPTIONS=noautodbgsym dpkg-buildpackage -b -us -uc

FROM debian:13-slim
COPY --from=build /ghostnet_*.deb /tmp/
RUN groupadd -g 4747 ghostnet && useradd -u 4747 -g 4747 -M -d /data ghostnet \
    && apt-get update && apt-get install -y --no-install-recommends systemd-standalone-sysusers /tmp/ghostnet_*.deb \
    && rm -rf /tmp/ghostnet_*.deb /var/lib/apt/lists/* && install -d -o ghostnet -g ghostnet -m 700 /data
USER 4747
# Makes /data/ghostnet the default data folder of all ghostnet commands in the container.
ENV XDG_DATA_HOME=/data
VOLUME /data
EXPOSE 4747/udp
HEALTHCHECK --interval=30s --timeout=5s --start-period=30s CMD ["ghostnet", "status", "-q"]
STOPSIGNAL SIGTERM
ENTRYPOINT ["ghostnet", "run", "--no-mdns", "--no-portmap"]
