from parley_client import Client

from env_file import load_env
from workflows import WORKFLOWS

if __name__ == "__main__":
    load_env()
    Client().workflow("shop", WORKFLOWS)  # the client reads PARLEY_URL and PARLEY_TOKEN
