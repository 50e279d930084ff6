name: configured
files: [node_modules/dejavu-fonts-ttf/ttf/DejaVuSerif.ttf, node_modules/pdfkit-0.16/js/data, templates]
