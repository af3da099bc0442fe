# The user of mqadmin, for a cluster with access control. See docs/security.md.
#accessKey: NAME
#secretKey: PASSWORD
