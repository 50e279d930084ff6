name: configured
files: [node_modules/dejavu-fonts-ttf/ttf/DejaVuSerif.ttf]
