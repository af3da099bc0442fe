# An image with the servers and tools, built from Debian's packages alone (docs/installing.md).
FROM debian:12-slim AS build
COPY tools/setup tools/packages.txt /src/tools/
RUN /src/tools/setup
COPY . /src
RUN /src/tools/package release /packages

FROM debian:12-slim
COPY --from=build /packages/rocketmq-cpp_*.deb /tmp/
# User and paths are those of Apache's image, and `sh mqbroker` works as it does there.
RUN useradd --uid 3000 --user-group --create-home rocketmq \
    && apt-get update \
    && apt-get install -y --no-install-recommends /tmp/rocketmq-cpp_*.deb \
    && rm -rf /tmp/rocketmq-cpp_*.deb /var/lib/apt/lists/* \
    && install -d -o rocketmq -g rocketmq /home/rocketmq/store /home/rocketmq/namesrv \
    && for name in $(dpkg -L rocketmq-cpp | sed -n 's|^/usr/bin/||p'); do \
         printf 'exec /usr/bin/%s "$@"\n' "$name" > "/home/rocketmq/$name"; \
       done
USER 3000:3000
ENV HOME=/home/rocketmq
WORKDIR /home/rocketmq
EXPOSE 9876 10909 10911 10912 5557 5558 8080 8081 8082
# The store is where mqbroker keeps it, and the other files lie beside it, in the same volume. The
# Console prints the token for its login at the first start.
CMD ["mqstandalone", "--data", "/home/rocketmq/store", "--store", "/home/rocketmq/store", \
     "--console-address", "0.0.0.0"]
