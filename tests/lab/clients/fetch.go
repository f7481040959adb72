// Prints the HTTPS page of each host in the arguments.
package main

import (
	"fmt"
	"io"
	"net/http"
	"os"
)

func main() {
	for _, host := range os.Args[1:] {
		response, err := http.Get("https://" + host)
		if err != nil {
			fmt.Println(err)
			continue
		}
		io.Copy(os.Stdout, response.Body)
		response.Body.Close()
	}
}
