const link = require("net").connect(8413, process.argv[2]).resume();
setInterval(() => link.write("renew\n"), 1000);
