// Exercises a Node client: node requests.js CLIENT HOSTS, with the folder of both clients in NODE_PATH.
//
// Prints one line per response. Ids and times are omitted, so the output is the same for any ensemble.

const { once } = require("events");
const { promisify } = require("util");

const EPHEMERAL = 1;
const SEQUENTIAL = 2;

// Adapters that give both clients the same promise-based interface.
const clients = {
    // Wraps the C client
    zookeeper: async (hosts) => {
        const { Promise: ZooKeeper } = require("zookeeper");
        const client = new ZooKeeper({ connect: hosts, timeout: 10000, debug_level: 0, host_order_deterministic: false });
        await promisify(client.connect).call(client, {});
        return {
            session: () => client.client_id,
            create: (path, data, flags) => client.create(path, data, flags),
            get: async (path, watcher) => {
                const [stat, data] = await (watcher ? client.w_get(path, watcher) : client.get(path, false));
                return `'${data}', version ${stat.version}, ${stat.numChildren} children`;
            },
            set: async (path, data, version) => (await client.set(path, data, version)).version,
            list: async (path) => (await client.get_children(path, false)).sort(),
            remove: (path, version) => client.delete_(path, version),
            sync: (path) => client.sync(path),
            close: () => client.close(),
        };
    },
    // Pure JavaScript
    "node-zookeeper-client": async (hosts) => {
        const { createClient, CreateMode } = require("node-zookeeper-client");
        const client = createClient(hosts, { sessionTimeout: 10000, retries: 0 });
        const ask = (name, ...values) => promisify(client[name]).apply(client, values);
        client.connect();
        await once(client, "connected");
        return {
            session: () => client.getSessionId().toString("hex"),
            create: (path, data, flags) => ask("create", path, Buffer.from(data), flags),
            get: (path, watcher) =>
                new Promise((resolve, reject) => {
                    const answer = (error, data, stat) =>
                        error ? reject(error) : resolve(`'${data}', version ${stat.version}, ${stat.numChildren} children`);
                    client.getData(path, ...(watcher ? [watcher] : []), answer);
                }),
            set: async (path, data, version) => (await ask("setData", path, Buffer.from(data), version)).version,
            list: async (path) => (await ask("getChildren", path)).sort(),
            remove: (path, version) => ask("remove", path, version),
            close: () => client.close(),
        };
    },
};

async function main(name, hosts) {
    const client = await clients[name](hosts);
    const root = `/${name}`;
    const ask = async (request, ...values) => {
        let answer;
        try {
            answer = JSON.stringify(await client[request](...values));
        } catch (error) {
            answer = error.message;
        }
        console.log(`${request} ${values.join(" ")}: ${answer}`);
    };

    await ask("create", root, "one", 0);
    await ask("create", root, "one", 0);
    await ask("create", `${root}/child`, "two", 0);
    await ask("create", `${root}/ephemeral`, "three", EPHEMERAL);
    await ask("create", `${root}/ephemeral/child`, "", 0);
    await ask("create", `${root}/both-`, "", EPHEMERAL | SEQUENTIAL);
    await ask("create", "/none/child", "", 0);
    await ask("get", root);
    await ask("get", "/none");
    await ask("list", root);
    await ask("set", `${root}/child`, "four", 0);
    await ask("set", `${root}/child`, "five", 0);
    await ask("remove", root, -1);
    await ask("remove", "/none", -1);

    const seen = new Promise((resolve) => client.get(`${root}/child`, () => resolve("an event")));
    await ask("get", `${root}/child`);
    await ask("set", `${root}/child`, "six", -1);
    console.log(await seen);

    const numbers = [...Array(200).keys()];
    const made = await Promise.all(numbers.map((i) => client.create(`${root}/child/n`, `${i}`, SEQUENTIAL)));
    console.log(`in order: ${made.every((path, i) => path.endsWith(`n${`${i}`.padStart(10, "0")}`))}`);

    const session = client.session();
    console.log("kill the leader");
    await once(process.stdin, "data");
    for (let written = false; !written; ) {
        try {
            await client.set(root, "after", -1);
            written = true;
        } catch {
            await new Promise((resolve) => setTimeout(resolve, 100));
        }
    }
    console.log(`the same session: ${session === client.session()}`);
    await ask("get", `${root}/ephemeral`);
    await ask("create", `${root}/child/n`, "", SEQUENTIAL);
    await ask("list", root);
    await client.close();
    process.exit(0);
}

main(...process.argv.slice(2)).catch((error) => {
    console.error(error);
    process.exit(1);
});
