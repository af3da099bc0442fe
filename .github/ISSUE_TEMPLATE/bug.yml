name: Bug report
description: A server, a tool or the client library does something wrong.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >
        Do not report a security vulnerability here. SECURITY.md says how to report it privately.
        Remove passwords and secret keys from everything that you paste.
  - type: input
    id: version
    attributes:
      label: Version
      description: The output of `mqbroker --version`. If you built from source, add the commit.
    validations:
      required: true
  - type: textarea
    id: behaviour
    attributes:
      label: What happened, and what did you expect?
      description: Include the commands or the program that show the problem.
    validations:
      required: true
  - type: input
    id: seed
    attributes:
      label: Seed
      description: >
        If the simulator or one of its tests failed, give the seed and the command that it printed.
        A seed repeats its run only at the same commit. For `rmq-sim serve`, attach the served run (`served-SEED.run`) too.
      placeholder: rmq-sim run --seed 17
  - type: textarea
    id: setup
    attributes:
      label: Setup
      description: >
        The operating system, how you installed the servers, the replication mode, the settings
        that you changed, and the client with its version.
  - type: textarea
    id: logs
    attributes:
      label: Logs
      description: The lines of the server's log around the problem.
      render: text
