apiVersion: v2
name: ghostnet
description: A private network of ghostnet nodes that share a key-value space
version: 0.4.0
