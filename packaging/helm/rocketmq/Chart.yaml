apiVersion: v2
name: rocketmq
description: NameServers, brokers, proxies and the Console of rocketmq-cpp
type: application
# Both are the version of src/base/version.h.
version: 0.5.0
appVersion: "0.5.0"
# The pods of a StatefulSet have their index in a label since this version.
kubeVersion: ">=1.28.0-0"
