name: popular
files: [settings.yaml]
