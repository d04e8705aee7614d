// A test that calls Fencepost's HTTP API. docs/http.md says how to start the cluster.
// Run it with `go mod init orders`, `go get github.com/twmb/franz-go/pkg/kgo` and `go test`.

package orders

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func api(t *testing.T, method, path, body string) {
	t.Helper()
	request, _ := http.NewRequest(method, os.Getenv("FENCEPOST_URL")+"/api/v1/"+path, strings.NewReader(body))
	request.Header.Set("Authorization", "Bearer "+os.Getenv("FENCEPOST_TOKEN"))
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if text, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s", response.Status, text)
	}
}

func TestOrdersSurviveTheirLeader(t *testing.T) {
	t.Cleanup(func() {
		api(t, "DELETE", "faults", "")
		api(t, "POST", "wait", `{"condition": "isr-full"}`)
	})
	api(t, "POST", "mark", "")
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(os.Getenv("BOOTSTRAP_SERVERS"), ",")...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("tea")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	api(t, "POST", "faults", `{"verb": "kill", "targets": "leader(orders-0)"}`)
	api(t, "POST", "checks", `{"checks": ["no-lost-acks"]}`)
}
