from dotenv import load_dotenv
from parley_client import Client

from workflows import WORKFLOWS

if __name__ == "__main__":
    load_dotenv()  # the real environment wins
    Client().workflow("shop", WORKFLOWS)  # the client reads PARLEY_URL and PARLEY_TOKEN
