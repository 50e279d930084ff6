# What this plugin is. "parley docs manifest" lists every key, such as the capabilities that its steps need.
name: newplugin
