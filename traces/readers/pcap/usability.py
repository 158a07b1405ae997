"""Decides whether enough of a capture was decoded for the capture to count as evidence."""

from dataclasses import dataclass

# `tcpdump -i any` records a frame once per interface that it crosses, up to four times in a container network.
MIN_DECODED_SHARE = 0.2


@dataclass
class CaptureUsage:
    """Counts of the traffic that may be between servers. Connections on other ports are excluded."""

    messages: int = 0
    # Payload bytes. Only the captured ones include duplicates.
    captured_bytes: int = 0
    decoded_bytes: int = 0
    truncated_frames: int = 0
    # A reason why a connection could not be decoded.
    obstacle: str = ""
    is_encrypted: bool = False

    def explain_unusable(self) -> str | None:
        """Return the reason why the capture, or most of it, could not be used, or ``None`` if it could."""
        if self.truncated_frames:
            return (
                f"frames were truncated by the snapshot length ({self.truncated_frames} in all); "
                "capture with `tcpdump -s 0`"
            )
        if self.messages and (
            not self.obstacle or self.decoded_bytes >= MIN_DECODED_SHARE * self.captured_bytes
        ):
            return None
        if not self.obstacle:
            return "the capture has no traffic of the quorum or election protocol"
        return f"{'most' if self.messages else 'all'} of the traffic was skipped: {self.obstacle}"
