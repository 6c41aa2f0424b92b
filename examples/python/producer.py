import json
import sys
from uuid import uuid4

from cluster import post

post("topics", {"name": "payments", "ifNotExists": True})
for line in sys.stdin:
    payment = json.loads(line)
    post("topics/payments/records", payment, key=payment["account"], id=uuid4())
