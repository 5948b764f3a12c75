// Follows the table shop.parcels (id int, state text, size box) with scylla-cdc-go's default
// settings, and prints one line for each row of the log. Arguments: HOST PORT.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"slices"

	"github.com/gocql/gocql"
	scyllacdc "github.com/scylladb/scylla-cdc-go"
)

func show[T any](value any) string {
	if p, ok := value.(*T); ok && p != nil {
		return fmt.Sprint(*p)
	}
	return "null"
}

func print(_ context.Context, _ string, change scyllacdc.Change) error {
	for _, row := range slices.Concat(change.PreImage, change.Delta, change.PostImage) {
		id, _ := row.GetValue("id")
		state, _ := row.GetValue("state")
		value, _ := row.GetValue("size")
		size := "null"
		if fields, _ := value.(map[string]any); fields != nil {
			size = "(" + show[int](fields["width"]) + ")"
		}
		fmt.Printf("%d id=%s state=%s size=%s\n", row.GetOperation(), show[int](id), show[string](state), size)
	}
	return nil
}

func main() {
	session, err := gocql.NewCluster(net.JoinHostPort(os.Args[1], os.Args[2])).CreateSession()
	if err != nil {
		log.Fatal(err)
	}
	reader, err := scyllacdc.NewReader(context.Background(), &scyllacdc.ReaderConfig{
		Session:               session,
		TableNames:            []string{"shop.parcels"},
		ChangeConsumerFactory: scyllacdc.MakeChangeConsumerFactoryFromFunc(print),
	})
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(reader.Run(context.Background()))
}
