from concurrent.futures import ThreadPoolExecutor


def work(client, me):
    with ThreadPoolExecutor(1) as p:
        p.submit(client.create, "/" + me).result()
