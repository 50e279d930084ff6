# What this plugin is. It may also say here which queues and message types it handles, which capabilities, limits and secrets it needs, and
# which configuration it reads: then "parley serve" refuses to run it with less. "parley docs manifest" lists every key.
name: newplugin

# A list of capabilities denies everything that is not in it. To use a secret or an API, start from this one:
# capabilities: [clock, random, state, "queue:*", http, secret:API_KEY]
