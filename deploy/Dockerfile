# The package's program in an image: make packages && docker build -f deploy/Dockerfile -t graven .
FROM debian:12-slim
# The certificates are for S3, the tools of file systems for the CSI driver.
RUN apt-get update && apt-get install --yes --no-install-recommends ca-certificates e2fsprogs xfsprogs && \
    rm -rf /var/lib/apt/lists/*
# The number of the user is fixed, since it owns the pools.
RUN --mount=type=bind,source=bin/packages,target=/packages \
    groupadd --system --gid 64000 graven && \
    useradd --system --uid 64000 --gid graven --home-dir /var/lib/graven --no-create-home --shell /usr/sbin/nologin graven && \
    dpkg -i /packages/graven_*.deb && \
    install -d -o graven -g graven -m 750 /var/lib/graven
USER 64000:64000
ENTRYPOINT ["/usr/bin/graven"]
