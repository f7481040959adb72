version: 1
bootstrap: {data_interface: eth1}
dns:
  upstreams: [192.0.2.1, "tls://[2001:db8::1]:853#dns.example"]
  bind: ["10.0.0.1:53"]
  deny_answer: refused
  close: {doh: true, doh_names: [doh.example]}
