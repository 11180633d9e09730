using System.Text;
using System.Text.Json.Nodes;

namespace Raft.Fuzz.Inputs;

/// <summary>
/// Enlarges a JSON payload and keeps it well-formed. Costs that grow faster than the input show only in large inputs, which
/// changes of single bytes never produce.
/// </summary>
internal static class JsonInflater
{
    private const int MaxAddedBytes = 24 * 1024;

    /// <summary>Repeats the items of some arrays, and empties other values.</summary>
    public static byte[] Inflate(byte[] payload, Random random)
    {
        var start = Array.IndexOf(payload, (byte)' ') + 1;
        var root = JsonNode.Parse(payload.AsSpan(start))!;
        Inflate(root, random);
        return [.. payload[..start], .. Encoding.UTF8.GetBytes(root.ToJsonString())];
    }

    private static void Inflate(JsonNode? node, Random random)
    {
        if (node is JsonObject members)
        {
            members.ToList().ForEach(member => Inflate(member.Value, random));
        }
        else if (node is JsonArray items)
        {
            items.ToList().ForEach(item => Inflate(item, random));
            Resize(items, random);
        }
    }

    private static void Resize(JsonArray items, Random random)
    {
        switch (random.Next(4))
        {
            case 0:
                items.Clear();
                break;
            case 1 or 2 when items is [.., { } last]:
                for (var left = random.Next(MaxAddedBytes) / (last.ToJsonString().Length + 1); left > 0; left--)
                {
                    items.Add(last.DeepClone());
                }

                break;
        }
    }
}
