import org.apache.zookeeper.server.quorum.QuorumPeerConfig;

/** Prints the configuration string and client port that ZooKeeper parses from each file. */
public class Verifier {
    public static void main(String[] files) throws Exception {
        for (String file : files) {
            try {
                QuorumPeerConfig config = new QuorumPeerConfig();
                config.parse(file);
                System.out.print(config.getQuorumVerifier() + "\nclients=" + config.getClientPortAddress().getPort());
            } catch (QuorumPeerConfig.ConfigException refused) {
                System.out.print("refused");
            }
            System.out.print("\0");
        }
    }
}
