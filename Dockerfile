# SPDX-License-Identifier: Apache-2.0
#
#     docker build --tag redlock .
#     docker run --rm --env REDLOCK_REDIS=redis://10.0.0.1,redis://10.0.0.2,redis://10.0.0.3 redlock doctor
#
# An image in which a command runs under a lock begins with FROM redlock, and adds that command.

FROM swift:6.3-bookworm AS build
# The rest is installed by make.
RUN apt-get update \
    && apt-get install -y --no-install-recommends make python3 \
    && rm -rf /var/lib/apt/lists/*
WORKDIR /redlock
COPY . .
RUN make install DESTDIR=/image PREFIX=/usr

FROM debian:bookworm-slim
RUN apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates curl libhiredis0.14 libpq5 libsqlite3-0 \
    && rm -rf /var/lib/apt/lists/* \
    && groupadd --system --gid 999 redlock \
    && useradd --system --uid 999 --gid 999 --create-home redlock
COPY --from=build /image/ /
# A number, because Kubernetes cannot verify runAsNonRoot for a name.
USER 999:999
ENTRYPOINT ["redlock"]
