# What this code needs. It gets nothing else, and a deploy fails if a host's parley.yaml grants less. See "parley docs manifest".
name: worker
capabilities:
  - clock
  - random
  - queue:shop
  - http # the origins that the host grants; http:https://api.example.com requires that one
  - secret:SHIPPING_KEY
