# What this plugin is. It may also say here which queues and message types it handles, which capabilities, limits and secrets it needs, and
# which configuration it reads: then "parley serve" refuses to run it with less. "parley docs manifest" lists every key.
name: newplugin

# Files that the plugin reads at run time:
# files: [templates]

# The config file alone can grant a secret or an API. A list here denies everything that is not in it:
# capabilities: [clock, random, state, "queue:*", http, secret:API_KEY]
