// Counters. POST /<name> adds the number in its body, and GET /<name> returns the sum.
// The arguments are the address to listen on and the directory for the data.
package main

import (
	"fmt"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"sync"
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func save(path string, sum int) {
	file, err := os.Create(path + ".new")
	must(err)
	defer file.Close()
	_, err = fmt.Fprintln(file, sum)
	must(err)
	must(file.Sync())
	must(os.Rename(file.Name(), path))
}

func main() {
	var mutex sync.Mutex
	log.Fatal(http.ListenAndServe(os.Args[1], http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path, sum, amount := filepath.Join(os.Args[2], fmt.Sprintf("%x", r.URL.Path)), 0, 0
		fmt.Fscan(r.Body, &amount)
		mutex.Lock()
		defer mutex.Unlock()
		text, _ := os.ReadFile(path)
		fmt.Sscan(string(text), &sum)
		if amount != 0 {
			save(path, sum+amount)
		}
		fmt.Fprintln(w, sum+amount)
	})))
}
