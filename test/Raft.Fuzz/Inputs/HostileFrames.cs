using System.Text;
using Raft.Actors.Protocol.Wire;

namespace Raft.Fuzz.Inputs;

/// <summary>Generates the frames of an unauthenticated attacker who knows the Akka.Remote protocol.</summary>
internal static class HostileFrames
{
    private const string AttackerPath = "akka.tcp://stranger@127.0.0.1:1/user/x";

    private static readonly string[] Manifests =
    [
        string.Empty, "PP", "K", "ID", "AID", "STF", "S", "SW", "HB", "RWHB", "System.String", "System.IO.FileSystemWatcher",
        "Akka.Actor.PoisonPill, Akka", "Akka.Cluster.InternalClusterAction+Join, Akka.Cluster",
        "Akka.Cluster.ClusterUserAction+Down, Akka.Cluster",
    ];

    private static readonly string[] Texts =
    [
        "{}", """{"$type":"System.IO.FileSystemWatcher, System.IO.FileSystem.Watcher","Path":"/"}""",
        """{"$type":"Raft.Actors.Node.NodeFailed, Raft.Actors","Reason":"no"}""", "\u001b[31m\r\nforged line",
    ];

    /// <summary>
    /// The Akka.Remote control instructions to send. Instructions that close the connection are excluded, because later
    /// frames would not be delivered.
    /// </summary>
    private static readonly long[] Instructions = [0, 1, 3, 6, -1, long.MaxValue];

    private static readonly string[][] Paths =
    [
        ["user", "raft-kv"], ["user", "raft-kv", "node"], ["user", "raft-kv-discovery"], ["user"],
        ["user", "raft-kv", "*"], ["system"],
        ["user", "..", "user", "raft-kv"], ["system", "cluster", "core", "daemon"],
    ];

    /// <summary>Generates a frame, usually with one message for the recipient.</summary>
    public static byte[] Frame(Random random, string recipient)
    {
        var payload = Payload(random, depth: 0);
        return random.Next(20) switch
        {
            0 => AkkaFrame.Field(
                1, [.. AkkaFrame.Field(1, [.. AkkaFrame.Fixed64(1, Number(random)), .. AkkaFrame.Fixed64(2, Number(random))])]),
            1 => AkkaFrame.Field(2, AkkaFrame.Varint(1, Instructions[random.Next(Instructions.Length)])),
            2 => AkkaFrame.Message(recipient, AttackerPath, payload, Number(random)),
            _ => AkkaFrame.Message(recipient, AttackerPath, payload),
        };
    }

    private static byte[] Payload(Random random, int depth)
    {
        switch (random.Next(8))
        {
            case 0 when depth < 2:
                return AkkaFrame.Payload(
                    6, string.Empty, AkkaFrame.Selection(Payload(random, depth + 1), Paths[random.Next(Paths.Length)]));
            case 1 when depth < 2:
                return AkkaFrame.Payload(16, random.Next(2) == 0 ? "ID" : "AID", AkkaFrame.Field(1, Payload(random, depth + 1)));
            case 2:
                var text = Encoding.UTF8.GetBytes(Texts[random.Next(Texts.Length)]);
                return AkkaFrame.Payload(random.Next(-2, 40), Manifests[random.Next(Manifests.Length)], text);
            default:
                var golden = GoldenMessages.Any(random);
                return AkkaFrame.Payload(RaftMessageSerializer.FixedIdentifier, golden.Manifest, golden.Bytes);
        }
    }

    private static ulong Number(Random random) => random.Next(3) switch
    {
        0 => 8_000_000_000,
        1 => (ulong)random.NextInt64(),
        _ => ulong.MaxValue - (ulong)random.Next(3),
    };
}
