package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
)

func startServer(t *testing.T) string {
	server := exec.Command("oxkeeper", "server", "--temp")
	server.Stderr = os.Stderr
	input, _ := server.StdinPipe()
	output, _ := server.StdoutPipe()
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { input.Close(); server.Wait() })
	var ready struct{ Servers string }
	if err := json.NewDecoder(output).Decode(&ready); err != nil {
		t.Fatal(err)
	}
	return ready.Servers
}

func TestAnOrderIsStored(t *testing.T) {
	conn, _, err := zk.Connect([]string{startServer(t)}, 10*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Create("/order", []byte("paid"), 0, zk.WorldACL(zk.PermAll)); err != nil {
		t.Fatal(err)
	}
}
