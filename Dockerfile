# The image of the operator, for those who build with an engine. `make image` packs the same tree as
# an OCI archive without one; a test compares the two.
# The build runs on the machine's own architecture and only copies the target's programs, so it needs no emulation.
FROM --platform=$BUILDPLATFORM node:26-bookworm AS build
WORKDIR /src
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts
COPY . .
ARG TARGETARCH
RUN make image-tree IMAGE_ARCH=$TARGETARCH

FROM scratch
COPY --from=build /src/dist/image/ /
ENV NODE_ENV=production
ENV MALLOC_ARENA_MAX=1
LABEL org.opencontainers.image.title=homeostat
LABEL org.opencontainers.image.version=0.1.0
LABEL org.opencontainers.image.licenses=Apache-2.0
WORKDIR /app
USER 65532:65532
ENTRYPOINT ["/usr/local/bin/node", "--max-semi-space-size=4", "/app/main.mjs"]
