import java.io.File;
import java.io.IOException;
import java.io.PrintStream;
import java.util.HexFormat;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.apache.zookeeper.KeeperException.NoNodeException;
import org.apache.zookeeper.data.Stat;
import org.apache.zookeeper.server.DataTree;
import org.apache.zookeeper.server.persistence.FileTxnSnapLog;

/**
 * Loads each dataDir in the arguments, and writes the file `tree` there: the node count, and then a line for each znode.
 * A dataDir that ZooKeeper cannot load gets no such file.
 */
public class PrintTree {
    public static void main(String[] arguments) throws Exception {
        for (String path : arguments) {
            File folder = new File(path);
            DataTree tree = new DataTree();
            try {
                new FileTxnSnapLog(folder, folder).restore(tree, new ConcurrentHashMap<>(), (header, txn, digest) -> {});
            } catch (IOException | RuntimeException failure) {
                failure.printStackTrace();
                continue;
            }
            try (PrintStream out = new PrintStream(new File(folder, "tree"))) {
                out.println(tree.getNodeCount());
                printChildren(tree, "", out);
            }
        }
    }

    /** Prints the path, whether the znode can expire, its data, its ACL and its Stat, separated by tabs. */
    private static void printChildren(DataTree tree, String parent, PrintStream out) throws NoNodeException {
        for (String name : tree.getChildren(parent.isEmpty() ? "/" : parent, null, null)) {
            String path = parent + "/" + name;
            if (path.equals("/zookeeper")) continue;
            Stat stat = new Stat();
            byte[] data = tree.getData(path, stat, null);
            // A client's Stat hides the owner of a container or a TTL znode.
            boolean canExpire = tree.getNode(path).stat.getEphemeralOwner() != 0;
            String hex = data == null ? "" : HexFormat.of().formatHex(data);
            out.println(String.join("\t", path, String.valueOf(canExpire), hex, formatAcl(tree, path), stat.toString().strip()));
            printChildren(tree, path, out);
        }
    }

    private static String formatAcl(DataTree tree, String path) throws NoNodeException {
        try {
            return tree.getACL(path, null).stream()
                .map(entry -> entry.getPerms() + ":" + entry.getId().getId())
                .collect(Collectors.joining(" "));
        } catch (RuntimeException missingKey) {
            return "unreadable";
        }
    }
}
