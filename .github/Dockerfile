# The system in which the workflows run: Debian 13 with the tools that tools/setup does not install.
FROM gcc:16-trixie
COPY --from=python:3.15-trixie /usr/local/ /usr/local/
COPY --from=node:26-trixie /usr/local/ /usr/local/
COPY --from=golang:1.27-trixie /usr/local/go/ /usr/local/go/
COPY --from=maven:3.10-eclipse-temurin-25 /opt/java/openjdk/ /opt/java/
COPY --from=maven:3.10-eclipse-temurin-25 /usr/share/maven/ /opt/maven/
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
ENV LANG=C.UTF-8 JAVA_HOME=/opt/java PATH=/opt/java/bin:/opt/maven/bin:/usr/local/go/bin:$PATH
RUN ldconfig && pip install --no-cache-dir 'cmake==4.4.*'

# The checkout is mounted here, and belongs to the runner's user.
WORKDIR /src
RUN git config --system safe.directory /src
