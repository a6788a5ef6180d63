# The package's program in an image: make packages && docker build -f deploy/Dockerfile -t graven .
FROM debian:12-slim
# The tests run the image of `make image`, which needs no Docker. See deploy/image/base for the packages.
RUN apt-get update && apt-get install --yes --no-install-recommends ca-certificates e2fsprogs xfsprogs kmod nfs-ganesha-vfs && \
    rm -rf /var/lib/apt/lists/*
# The numbers of the users are fixed, since they own files on the nodes.
RUN --mount=type=bind,source=bin/packages,target=/packages \
    groupadd --system --gid 64000 graven && \
    useradd --system --uid 64000 --gid graven --home-dir /var/lib/graven --no-create-home --shell /usr/sbin/nologin graven && \
    groupadd --system --gid 64001 graven-etcd && \
    useradd --system --uid 64001 --gid graven-etcd --no-create-home --shell /usr/sbin/nologin graven-etcd && \
    dpkg -i /packages/graven_*.deb && \
    install -d -o graven -g graven -m 750 /var/lib/graven
USER 64000:64000
ENTRYPOINT ["/usr/bin/graven"]
