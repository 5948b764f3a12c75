// Prints the schema of the keyspace shop as ScyllaDB's gocql sees it, one fact on each line, and how
// it reports a rate limit. Arguments: HOST PORT.
package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/gocql/gocql"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	cluster := gocql.NewCluster(os.Args[1])
	cluster.Port = must(strconv.Atoi(os.Args[2]))
	cluster.Timeout, cluster.ConnectTimeout = time.Minute, time.Minute
	cluster.ReadTimeout, cluster.WriteTimeout = time.Minute, time.Minute
	cluster.PoolConfig.HostSelectionPolicy = gocql.TokenAwareHostPolicy(gocql.RoundRobinHostPolicy())
	session := must(cluster.CreateSession())
	defer session.Close()
	must(0, session.Query("CREATE TABLE shop.later (k int PRIMARY KEY)").Exec())
	// The driver reads this table by itself, once the event of its creation has arrived.
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		_, err := session.TableMetadata("shop", "later")
		if !errors.Is(err, gocql.ErrNotFound) || time.Now().After(deadline) {
			must(0, err)
			break
		}
	}

	shop := must(session.KeyspaceMetadata("shop"))
	fmt.Println("nodes", len(session.GetHosts()))
	for name, table := range shop.Tables {
		fmt.Println("table", name, table.PartitionKey[0].Name)
		if table.Options.CDC != nil {
			fmt.Println("cdc", name, table.Options.CDC["enabled"], table.Options.CDC["ttl"])
		}
	}
	for name, view := range shop.Views {
		fmt.Println("view", name, view.BaseTableName)
	}
	for name, kind := range shop.Types {
		fmt.Println("type", name, len(kind.FieldNames))
	}
	for name, index := range shop.Indexes {
		fmt.Println("index", name, index.TableName)
	}

	var limited *gocql.RequestErrRateLimitReached
	if err := session.Query("SELECT k FROM shop.limited WHERE k = ?", 1).Exec(); !errors.As(err, &limited) {
		log.Fatal("not a rate limit error: ", err)
	}
	fmt.Println("rate limit reached")
}
