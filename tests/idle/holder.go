package main

import (
	"net"
	"os"
	"time"
)

func main() {
	link, err := net.Dial("tcp", os.Args[1]+":8413")
	for ; err == nil; time.Sleep(time.Second) {
		_, err = link.Write([]byte("renew\n"))
	}
	panic(err)
}
