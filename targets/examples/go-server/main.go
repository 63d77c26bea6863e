// Counters. POST /<name> adds the number in its body, and GET /<name> returns the sum.
// The arguments are the address to listen on and the directory for the data.
package main

import (
	"bufio"
	"fmt"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"sync"
)

type server struct {
	mutex   sync.Mutex
	sums    map[string]int
	journal *bufio.Writer
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name, amount := r.URL.EscapedPath(), 0
	if r.Method == http.MethodPost {
		if _, err := fmt.Fscan(r.Body, &amount); err != nil {
			http.Error(w, "expected a number", http.StatusBadRequest)
			return
		}
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if amount != 0 {
		fmt.Fprintln(s.journal, name, amount)
		s.sums[name] += amount
	}
	fmt.Fprintln(w, s.sums[name])
}

func main() {
	address, directory := os.Args[1], os.Args[2]
	file, err := os.OpenFile(filepath.Join(directory, "journal"), os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o644)
	if err != nil {
		log.Fatal(err)
	}
	s := &server{sums: map[string]int{}, journal: bufio.NewWriter(file)}
	defer s.journal.Flush()
	for lines := bufio.NewScanner(file); lines.Scan(); {
		name, amount := "", 0
		fmt.Sscan(lines.Text(), &name, &amount)
		s.sums[name] += amount
	}
	log.Print(http.ListenAndServe(address, s))
}
