# Runs a ghostnet node in a container. Podman keeps the image's health check only with --format docker.
#
#   podman build --format docker --build-context micromamba="$(dirname "$(command -v micromamba)")" \
#       -f packaging/container/Dockerfile -t ghostnet .
#   podman run -d --name node -p 4747:4747/udp -v ghostnet:/data ghostnet --announce 203.0.113.7:4747
#   podman exec node ghostnet id
#   podman run --rm ghostnet version
#
# The node sees only the container's address, so set --announce to the address of the published port. Pass other
# options after the image name, or as variables such as GHOSTNET_SET_NETWORK. The node's identity is stored in /data, so never
# mount that volume in two containers. To upgrade, remove the container and run the new image with the same volume.
#
# The build gets GCC and CMake from conda-forge, with the program micromamba from the second context.
#
# The node was tested in a container with Podman 4.3 and runc, also with a read-only root and without capabilities. Docker
# accepts the same commands without --format, but was not tested.
ARG BASE=debian:13-slim
FROM $BASE AS build
COPY --from=micromamba micromamba /usr/local/bin/
COPY . /src
# The context has only the references of .git. With an empty folder of objects, git can resolve them to the commit.
RUN if [ -d /src/.git ]; then mkdir -p /src/.git/objects /src/.git/refs; fi
ENV DEB_BUILD_PROFILES=pkg.ghostnet.own-toolchain
RUN apt-get update && apt-get install -y --no-install-recommends devscripts equivs git \
    && cd /src && mk-build-deps --install --remove --tool 'apt-get -y --no-install-recommends' debian/control \
    && DEB_BUILD_OPTIONS='noautodbgsym nocheck' bash -c '. ./dev; need_toolchain; dpkg-buildpackage -b -us -uc'

FROM $BASE
COPY --from=build /ghostnet_*.deb /tmp/
RUN groupadd -g 4747 ghostnet && useradd -u 4747 -g 4747 -M -d /data ghostnet \
    && apt-get update && apt-get install -y --no-install-recommends systemd-standalone-sysusers /tmp/ghostnet_*.deb \
    && rm -rf /tmp/ghostnet_*.deb /var/lib/apt/lists/* && ln -s ghostnet /usr/bin/ghostnet-container
# Any user may create the data folder, which then has mode 0700.
RUN install -d -m 1777 /data
USER 4747
# Makes /data/ghostnet the default data folder of all ghostnet commands in the container.
ENV XDG_DATA_HOME=/data
VOLUME /data
EXPOSE 4747/udp
HEALTHCHECK --interval=30s --timeout=60s --start-period=30s CMD ["ghostnet", "status", "-q"]
STOPSIGNAL SIGTERM
# Under this name, the program runs `run --no-mdns --no-portmap` unless its first argument is a command.
ENTRYPOINT ["ghostnet-container"]
