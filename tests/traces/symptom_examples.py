"""Lines that ZooKeeper logs for each symptom. Every symptom needs one, and so does each `Message` of its row."""

import re

# The symptom, the top-level Java class, and the message as it is logged. An exception follows after a newline.
# A rate-limited message needs an example with the class RateLogger, from which `list_forms` derives its other forms.
EXAMPLES = [
    ("disk full", "ZooKeeperServer", "Unexpected exception\njava.io.IOException: No space left on device"),
    ("disk unwritable", "ZooKeeperServer",
     "Unexpected exception\njava.io.FileNotFoundException: /data/version-2/snapshot.9 (Read-only file system)"),
    ("out of memory", "NIOServerCnxnFactory", "Thread main died\njava.lang.OutOfMemoryError: Java heap space"),
    ("zxid out of order", "ZKDatabase",
     "Committed proposal cached out of order: 0x100000009 is not the next proposal of 0x100000003"),
    ("jvm pause", "JvmPauseMonitor", "Detected pause in JVM or host machine (eg GC): pause of approximately 11975 ms"),
    ("slow fsync", "FileTxnLog",
     "fsync-ing the write ahead log in SyncThread:2 took 7003ms which will adversely effect operation latency."),
    ("configuration error", "QuorumPeerConfig", "Invalid configuration, only one server specified (ignoring)"),
    ("configuration error", "QuorumCnxManager", "Invalid server id: 7"),
    ("configuration error", "PrepRequestProcessor", "Reconfig operation requested but reconfig feature is disabled."),
    ("tls failure", "X509Util", "Error creating SSL context and options"),
    ("tls failure", "NettyServerCnxnFactory", "Unsuccessful handshake with session 0x0"),
    ("tls failure", "ZKTrustManager", "Failed to verify hostname: zk-1.zk"),
    ("tls failure", "X509AuthenticationProvider", "Failed to trust certificate for session 0x0"),
    ("sasl failure", "SaslQuorumAuthServer", "Failed to authenticate using SASL"),
    ("sasl failure", "ZooKeeperServer", "Client failed to SASL authenticate: javax.security.sasl.SaslException"),
    ("sasl failure", "ZooKeeperServer", "Client /10.0.0.9:4000 failed to SASL authenticate: {}"),
    ("sasl failure", "ZooKeeperServer", "Closing client connection due to server requires client SASL authenticaiton"),
    ("sasl failure", "AuthenticationHelper", "Client authentication scheme(s) [ip] does not match with any"),
    ("request too large", "NIOServerCnxn", "Exception causing close of session 0x0: Len error 1195725856"),
    ("learner timeout", "LearnerHandler", "Closing connection to peer due to transaction timeout."),
    ("client zxid ahead", "ZooKeeperServer", ("Refusing session request for client /10.0.0.9:4000 as it has seen zxid "
     "0x500000010 our last zxid is 0x100000002 client must try another server")),
    ("connection limit", "NIOServerCnxnFactory", "Too many connections from /10.0.0.9 - max is 60"),
    ("connection limit", "NIOServerCnxnFactory",
     "Error accepting new connection: Too many connections from /10.0.0.9 - max is 60"),
    ("connection limit", "RateLogger",
     "Message:Error accepting new connection: Too many connections from /10.0.0.9 - max is 60 Value:null"),
    # The path is also a word of a TLS error, which must not affect the advice.
    ("quota exceeded", "RateLogger",
     "Message:Quota exceeded: /keystore [current count=3, hardCountLimit=2] Value:null"),
    ("quota exceeded", "ZooKeeperServer", "Message:Quota exceeded: /a [current bytes=8, softByteLimit=5] Value:null"),
    ("quota exceeded", "DataTree", "Quota exceeded: /a count=3 limit=2"),
    ("session expired", "ZooKeeperServer", "Expiring session 0x1000043769d0001, timeout of 10000ms exceeded"),
    ("not serving", "NIOServerCnxn", "Close of session 0x0\njava.io.IOException: ZooKeeperServer not running"),
    ("client disconnected", "NIOServerCnxn",
     "Unable to read additional data from client sessionid 0x1, likely client has closed socket"),
    ("client warning", "PrepRequestProcessor", "Got user-level KeeperException when processing sessionid:0x1"),
    ("client warning", "ZooKeeperServer", "Connection request from old client /10.0.0.9:4000; will be dropped"),
    ("client warning", "ZooKeeperServer", "No authentication provider for scheme: sasl has ip digest "),
    ("client warning", "ZooKeeperServer", "Authentication failed for scheme: x509"),
    ("error", "DatadirCleanupManager", "Error occurred while purging.\njava.lang.IllegalArgumentException: count"),
]  # fmt: skip


def list_forms(logger, text):
    """Return each way in which some release logs an example, with the number of occurrences that it reports."""
    if logger != "RateLogger":
        return {text: 1}
    message = re.sub(r"^(\[\d+ times\] )?(Message: ?)?| Value:null$", "", text)
    return {
        **dict.fromkeys((message, f"Message:{message} Value:null", f"Message: {message}"), 1),
        **dict.fromkeys((f"[12 times] {message}", f"[12 times] Message: {message}"), 12),
    }
