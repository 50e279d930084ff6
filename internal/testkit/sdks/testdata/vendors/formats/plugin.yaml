name: formats
files: [node_modules/pdfmake/fonts/Roboto/Roboto-Regular.ttf]
