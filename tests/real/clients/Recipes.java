// Recipes of Apache Curator: java Recipes.java HOSTS, with Curator in CLASSPATH.
//
// Prints one line per recipe: "ok" or the failure.

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedBarrier;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderSelector;
import org.apache.curator.framework.recipes.leader.LeaderSelectorListenerAdapter;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.locks.Lease;
import org.apache.curator.framework.recipes.nodes.GroupMember;
import org.apache.curator.framework.recipes.nodes.PersistentNode;
import org.apache.curator.framework.recipes.shared.SharedCount;
import org.apache.curator.framework.recipes.watch.PersistentWatcher;
import org.apache.curator.retry.ExponentialBackoffRetry;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;

public class Recipes {
    static final int TIMEOUT = 60; // seconds
    static final ExecutorService threads = Executors.newCachedThreadPool();
    static CuratorFramework one, other;

    interface Body {
        void run() throws Exception;
    }

    static void recipe(String name, Body body) {
        Future<?> running = threads.submit(() -> {
            body.run();
            return null;
        });
        try {
            running.get(2 * TIMEOUT, TimeUnit.SECONDS);
            System.out.println(name + ": ok");
        } catch (Exception wrong) {
            System.out.println(name + ": " + (wrong.getCause() == null ? wrong : wrong.getCause()));
        }
    }

    static void check(boolean truth, String sentence) {
        if (!truth) throw new AssertionError("it is false that " + sentence);
    }

    static void comes(Callable<Boolean> truth, String sentence) throws Exception {
        for (int tenths = 0; tenths < 10 * TIMEOUT && !truth.call(); tenths++) Thread.sleep(100);
        check(truth.call(), sentence);
    }

    static CuratorFramework client(String hosts) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.newClient(hosts, 20000, 20000, new ExponentialBackoffRetry(200, 7));
        client.start();
        check(client.blockUntilConnected(TIMEOUT, TimeUnit.SECONDS), "it connects");
        return client;
    }

    // Each of four clients acquires the lock at least ten times, and continues until told to stop.
    static void locks(String path, CountDownLatch end) throws Exception {
        AtomicInteger inside = new AtomicInteger(), most = new AtomicInteger(), times = new AtomicInteger();
        List<Future<?>> users = new ArrayList<>();
        for (CuratorFramework client : List.of(one, other, one, other))
            users.add(threads.submit(() -> {
                InterProcessMutex mutex = new InterProcessMutex(client, path);
                for (int i = 0; i < 10 || end.getCount() > 0; i++) {
                    mutex.acquire();
                    most.accumulateAndGet(inside.incrementAndGet(), Math::max);
                    times.incrementAndGet();
                    inside.decrementAndGet();
                    mutex.release();
                }
                return null;
            }));
        for (Future<?> user : users) user.get();
        check(most.get() == 1 && times.get() >= 40, "one at a time has it, 40 times at least");
    }

    static void readWriteLocks(String path) throws Exception {
        InterProcessReadWriteLock mine = new InterProcessReadWriteLock(one, path), yours = new InterProcessReadWriteLock(other, path);
        mine.readLock().acquire();
        check(yours.readLock().acquire(TIMEOUT, TimeUnit.SECONDS), "two read");
        check(!yours.writeLock().acquire(1, TimeUnit.SECONDS), "a writer waits");
        yours.readLock().release();
        mine.readLock().release();
        check(yours.writeLock().acquire(TIMEOUT, TimeUnit.SECONDS), "a writer comes in");
        yours.writeLock().release();
    }

    static void semaphores(String path) throws Exception {
        InterProcessSemaphoreV2 mine = new InterProcessSemaphoreV2(one, path, 2), yours = new InterProcessSemaphoreV2(other, path, 2);
        Lease first = mine.acquire(), second = yours.acquire();
        check(yours.acquire(1, TimeUnit.SECONDS) == null, "a third waits");
        mine.returnLease(first);
        yours.returnLease(second);
        yours.returnLease(yours.acquire(TIMEOUT, TimeUnit.SECONDS));
    }

    static void latches(String path) throws Exception {
        LeaderLatch first = new LeaderLatch(one, path), second = new LeaderLatch(other, path);
        first.start();
        first.await();
        second.start();
        comes(() -> second.getParticipants().size() == 2, "both take part");
        check(!second.hasLeadership(), "one leads");
        first.close();
        check(second.await(TIMEOUT, TimeUnit.SECONDS), "the other one leads then");
        second.close();
    }

    static void selectors(String path) throws Exception {
        CountDownLatch turns = new CountDownLatch(3);
        LeaderSelector selector = new LeaderSelector(one, path, new LeaderSelectorListenerAdapter() {
            public void takeLeadership(CuratorFramework client) {
                turns.countDown();
            }
        });
        selector.autoRequeue();
        selector.start();
        check(turns.await(TIMEOUT, TimeUnit.SECONDS), "it leads three times");
        selector.close();
    }

    static void counters(String path) throws Exception {
        DistributedAtomicLong mine = new DistributedAtomicLong(one, path + "/long", new RetryNTimes(50, 20));
        DistributedAtomicLong yours = new DistributedAtomicLong(other, path + "/long", new RetryNTimes(50, 20));
        for (int i = 0; i < 20; i++) check(mine.increment().succeeded() && yours.add(2L).succeeded(), "both count");
        one.sync().forPath(path + "/long");
        check(mine.get().postValue() == 60, "nothing is lost");
        SharedCount shared = new SharedCount(one, path + "/count", 1), seen = new SharedCount(other, path + "/count", 1);
        shared.start();
        seen.start();
        shared.setCount(7);
        comes(() -> seen.getCount() == 7, "the other one sees it");
        shared.close();
        seen.close();
    }

    static void caches(String path) throws Exception {
        Set<String> events = ConcurrentHashMap.newKeySet();
        CuratorCache cache = CuratorCache.build(other, path);
        cache.listenable().addListener((type, before, after) -> events.add(type + " " + (after == null ? before : after).getPath()));
        cache.start();
        one.create().creatingParentsIfNeeded().forPath(path + "/a/b", "1".getBytes());
        comes(() -> events.contains("NODE_CREATED " + path + "/a/b"), "it sees a node that comes");
        one.setData().forPath(path + "/a", "2".getBytes());
        comes(() -> events.contains("NODE_CHANGED " + path + "/a"), "it sees a node that changes");
        one.delete().deletingChildrenIfNeeded().forPath(path);
        comes(() -> events.contains("NODE_DELETED " + path), "it sees a node that goes");
        cache.close();
    }

    static void watchers(String path) throws Exception {
        AtomicInteger events = new AtomicInteger();
        PersistentWatcher watcher = new PersistentWatcher(other, path, true);
        watcher.getListenable().addListener(event -> events.incrementAndGet());
        CountDownLatch set = new CountDownLatch(1);
        watcher.getResetListenable().addListener(set::countDown);
        watcher.start();
        check(set.await(TIMEOUT, TimeUnit.SECONDS), "the watch is set");
        one.create().forPath(path);
        one.create().forPath(path + "/child");
        one.setData().forPath(path + "/child", new byte[1]);
        comes(() -> events.get() == 3, "there are three events");
        watcher.close();
    }

    static void members(String path) throws Exception {
        GroupMember mine = new GroupMember(one, path, "one"), yours = new GroupMember(other, path, "other");
        mine.start();
        yours.start();
        comes(() -> mine.getCurrentMembers().size() == 2 && yours.getCurrentMembers().size() == 2, "each sees both");
        mine.close();
        yours.close();
    }

    static void barriers(String path) throws Exception {
        DistributedDoubleBarrier mine = new DistributedDoubleBarrier(one, path + "/double", 2);
        DistributedDoubleBarrier yours = new DistributedDoubleBarrier(other, path + "/double", 2);
        Future<Boolean> through = threads.submit(() -> yours.enter(TIMEOUT, TimeUnit.SECONDS) && yours.leave(TIMEOUT, TimeUnit.SECONDS));
        check(mine.enter(TIMEOUT, TimeUnit.SECONDS) && mine.leave(TIMEOUT, TimeUnit.SECONDS) && through.get(), "both pass");
        DistributedBarrier barrier = new DistributedBarrier(one, path + "/single");
        barrier.setBarrier();
        Future<Boolean> waiting = threads.submit(() -> new DistributedBarrier(other, path + "/single").waitOnBarrier(TIMEOUT, TimeUnit.SECONDS));
        barrier.removeBarrier();
        check(waiting.get(), "who waits passes");
    }

    static void transactions(String path) throws Exception {
        one.transaction().forOperations(
            one.transactionOp().create().forPath(path, new byte[1]),
            one.transactionOp().setData().forPath(path, new byte[2]),
            one.transactionOp().check().withVersion(1).forPath(path));
        try {
            one.transaction().forOperations(
                one.transactionOp().create().forPath(path + "/child"), one.transactionOp().delete().forPath(path + "/none"));
            check(false, "it fails");
        } catch (KeeperException.NoNodeException expected) {
            check(expected.getResults().size() == 2, "each request has a result");
        }
        check(one.checkExists().forPath(path + "/child") == null, "nothing of it was done");
    }

    static void pipelines(String path) throws Exception {
        CountDownLatch answers = new CountDownLatch(900);
        one.create().forPath(path);
        for (int i = 0; i < 300; i++) {
            one.create().inBackground((client, event) -> answers.countDown()).forPath(path + "/a" + i);
            one.sync().inBackground((client, event) -> answers.countDown()).forPath(path);
            one.create().inBackground((client, event) -> answers.countDown()).forPath(path + "/b" + i);
        }
        check(answers.await(TIMEOUT, TimeUnit.SECONDS), "all are answered");
        check(one.getChildren().forPath(path).size() == 600, "all are done");
    }

    static void configurations(String path) throws Exception {
        String[] lines = new String(one.getConfig().forEnsemble()).split("\n");
        check(Arrays.stream(lines).filter(line -> line.startsWith("server.")).count() == 3, "it names three servers");
    }

    public static void main(String[] arguments) throws Exception {
        one = client(arguments[0]);
        other = client(arguments[0]);
        recipe("locks", () -> locks("/lock", new CountDownLatch(0)));
        recipe("read and write locks", () -> readWriteLocks("/readers"));
        recipe("semaphores", () -> semaphores("/semaphore"));
        recipe("leader latches", () -> latches("/latch"));
        recipe("leader selectors", () -> selectors("/selector"));
        recipe("counters", () -> counters("/counters"));
        recipe("caches", () -> caches("/cache"));
        recipe("persistent watchers", () -> watchers("/watched"));
        recipe("members of a group", () -> members("/group"));
        recipe("barriers", () -> barriers("/barrier"));
        recipe("transactions", () -> transactions("/transaction"));
        recipe("pipelines", () -> pipelines("/pipeline"));
        recipe("configurations", () -> configurations("/"));
        recipe("nodes with a time to live", () ->
            one.create().withTtl(5000).withMode(CreateMode.PERSISTENT_WITH_TTL).forPath("/ttl"));

        PersistentNode node = new PersistentNode(one, CreateMode.EPHEMERAL, false, "/node", new byte[0]);
        node.start();
        node.waitForInitialCreate(TIMEOUT, TimeUnit.SECONDS);
        InterProcessMutex held = new InterProcessMutex(one, "/held");
        held.acquire();
        CountDownLatch end = new CountDownLatch(1);
        Future<?> meanwhile = threads.submit(() -> recipe("locks all the time", () -> locks("/lock", end)));
        System.out.println("kill the leader");
        System.in.read();
        recipe("a lock that is held all the time", () ->
            check(!new InterProcessMutex(other, "/held").acquire(5, TimeUnit.SECONDS), "nobody else gets it"));
        held.release();
        end.countDown();
        meanwhile.get();
        recipe("a persistent node", () -> {
            other.delete().forPath("/node");
            comes(() -> other.checkExists().forPath("/node") != null, "it comes again");
        });
        node.close();
        other.close();
        one.close();
        System.exit(0);
    }
}
