// Prints the HTTPS page of each host in the arguments.
const https = require("https");

for (const host of process.argv.slice(2)) {
	https.get({host}, page => page.pipe(process.stdout)).on("error", error => console.log(error.message));
}
