"""A sink records the requests that take effect, and no others."""

import asyncio
import http.client
from contextlib import closing

from fencepost.scenario.language.programs.contract import Sink
from fencepost.service.processes.proxy import Address
from fencepost.service.running.http_sink import HttpSink


def serve(story, **settings):
    """Run a client on one connection, and return its result and the outputs."""

    async def main():
        sink, outputs = HttpSink("payments", Sink.model_validate(settings)), []
        sink.on_request = outputs.append
        address = await sink.listen(Address("127.0.0.1", 0))
        with closing(http.client.HTTPConnection(*address, timeout=60)) as connection:

            def send(method="POST", body=b"7", **headers):
                connection.request(method, "/charges?a=1", body, headers)
                response = connection.getresponse()
                return response.status, response.read()

            try:
                return await asyncio.to_thread(story, send, sink), outputs
            finally:
                await sink.close()

    return asyncio.run(main())


def test_request_is_an_output_without_its_credentials():
    response, (output,) = serve(lambda send, _: send(body=iter([b"a", b"b"]), Authorization="x"), status=201, body="ok")
    assert response == (201, b"ok")
    assert (output.topic, output.key, output.value) == ("payments", b"POST /charges?a=1", b"ab")
    assert "authorization" not in dict(output.headers)


def test_reads_and_repeated_idempotency_keys_have_no_effect():
    def story(send, _):
        return [send("GET", None), send("HEAD", None), send(Key="a"), send(Key="a"), send(Key="b"), send(), send()]

    responses, outputs = serve(story, **{"idempotency-key": "header:Key", "status": 204})
    assert set(responses) == {(204, b"")}
    assert [dict(output.headers).get("key") for output in outputs] == [b"a", b"b", None, None]


def test_rejected_request_has_no_effect_and_does_not_use_up_its_key():
    def story(send, sink):
        sink.errors.state = "down"
        rejected, hits = send(Key="a")[0], sink.hits
        sink.errors.state = "running"
        return rejected, hits, send(Key="a")[0], sink.hits

    result, outputs = serve(story, **{"idempotency-key": "header:Key"})
    assert (result, len(outputs)) == ((503, 1, 200, 0), 1)
