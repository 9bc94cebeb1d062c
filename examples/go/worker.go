package main

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"
)

func dial(network, address string, timeout time.Duration) (net.Conn, error) {
	dir := os.Getenv("OXKEEPER_TLS_DIR")
	if dir == "" {
		return net.DialTimeout(network, address, timeout)
	}
	own, keyErr := tls.LoadX509KeyPair(dir+"/tls.crt", dir+"/tls.key")
	authority, authorityErr := os.ReadFile(dir + "/ca.crt")
	if err := errors.Join(keyErr, authorityErr); err != nil {
		return nil, err
	}
	config := &tls.Config{Certificates: []tls.Certificate{own}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(authority)
	return tls.DialWithDialer(&net.Dialer{Timeout: timeout}, network, address, config)
}

func main() {
	servers := strings.Split(os.Getenv("OXKEEPER_SERVERS"), ",")
	conn, events, err := zk.Connect(servers, 10*time.Second, zk.WithDialer(dial))
	if err == nil {
		err = conn.AddAuth("digest", []byte("app:"+os.Getenv("APP_PASSWORD")))
	}
	if err != nil {
		log.Fatal(err)
	}
	path := "/workers/" + rand.Text()
	for event := range events {
		switch event.State {
		case zk.StateDisconnected:
			fmt.Println("disconnected: pause the work")
		case zk.StateExpired:
			fmt.Println("expired: the node is gone")
		case zk.StateHasSession:
			// The node exists if the session has survived.
			_, err := conn.Create(path, nil, zk.FlagEphemeral, zk.WorldACL(zk.PermAll))
			if err == nil || errors.Is(err, zk.ErrNodeExists) {
				fmt.Println("registered: do the work")
			} else {
				log.Print(err)
			}
		}
	}
}
