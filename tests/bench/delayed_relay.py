"""Relays TCP on loopback and delays the bytes, in place of a long path: `delayed_relay.py PORT TO_ADDRESS TO_PORT MS MB_PER_S`."""
import asyncio
import contextlib
import sys
import time

PORT, TO_ADDRESS, TO_PORT, ROUND_TRIP_MS, MB_PER_S = sys.argv[1:]
ONE_WAY_S, PART_BYTES = float(ROUND_TRIP_MS) / 2000, 256 << 10


async def carry(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    loop, sent = asyncio.get_running_loop(), 0.0
    with contextlib.suppress(OSError):
        while part := await reader.read(PART_BYTES):
            sent = max(sent, time.monotonic()) + len(part) / float(MB_PER_S) / 1e6
            loop.call_at(sent + ONE_WAY_S, writer.write, part)
            await asyncio.sleep(sent - time.monotonic() - ONE_WAY_S)  # The queue before the path is as long as its delay.
    loop.call_later(3 * ONE_WAY_S, writer.close)


async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    from_server, to_server = await asyncio.open_connection(TO_ADDRESS, TO_PORT, limit=PART_BYTES)
    await asyncio.gather(carry(reader, to_server), carry(from_server, writer))


async def main() -> None:
    await (await asyncio.start_server(serve, TO_ADDRESS, PORT)).serve_forever()


asyncio.run(main())
