using System.Globalization;

namespace Raft.Tests.Fuzz;

/// <summary>Simulates the damage that disks, operators and crashes do to files.</summary>
internal static class FileDamage
{
    private const int Sector = 512;
    private const int Page = 4096;

    /// <summary>Corrupts or deletes one of the files, or swaps two of them.</summary>
    /// <returns>The resulting files, the names of the affected files, and a description of the damage.</returns>
    public static (ImmutableSortedDictionary<string, byte[]> Files, string AffectedFiles, string Description) Apply(
        Random random, ImmutableSortedDictionary<string, byte[]> files)
    {
        var names = files.Where(static file => file.Value.Length > 0).Select(static file => file.Key).ToArray();
        var name = names[random.Next(names.Length)];
        var bytes = (byte[])files[name].Clone();
        var description = string.Empty;
        var at = RandomOffset(random, bytes);
        switch (random.Next(9))
        {
            case 0:
                bytes[at] ^= (byte)(1 << random.Next(8));
                description = $"flipped a bit in byte {at}";
                break;
            case 1:
                for (var flip = random.Next(2, 9); flip > 0; flip--)
                {
                    at = RandomOffset(random, bytes);
                    bytes[at] ^= (byte)(1 << random.Next(8));
                    description += $"flipped a bit in byte {at}; ";
                }

                break;
            case 2:
                var unit = random.Next(2) == 0 ? Sector : Page;
                (at, var zeroed) = (at / unit * unit, unit * random.Next(1, 4));
                bytes.AsSpan(at, Math.Min(zeroed, bytes.Length - at)).Clear();
                description = $"zeroed {zeroed} bytes at offset {at}";
                break;
            case 3:
                bytes = bytes[..at];
                description = $"truncated to {at} bytes";
                break;
            case 4:
                var (from, to) = (RandomOffset(random, bytes) / Sector * Sector, at / Sector * Sector);
                var length = Math.Min(Sector, bytes.Length - Math.Max(from, to));
                bytes.AsSpan(from, length).CopyTo(bytes.AsSpan(to));
                description = $"copied the sector at {from} to {to}";
                break;
            case 5:
                var tail = new byte[random.Next(1, 2 * Page)];
                random.NextBytes(tail);
                bytes = [.. bytes, .. tail];
                description = $"appended {tail.Length} bytes of garbage";
                break;
            case 6:
                random.NextBytes(bytes.AsSpan(at, Math.Min(random.Next(1, Page), bytes.Length - at)));
                description = $"wrote garbage at offset {at}";
                break;
            case 7:
                var other = names[random.Next(names.Length)];
                return (
                    files.SetItem(name, files[other]).SetItem(other, files[name]),
                    name + " " + other,
                    $"swapped {name} and {other}");
            default:
                return (files.Remove(name), name, $"deleted {name}");
        }

        return (files.SetItem(name, bytes), name, string.Create(CultureInfo.InvariantCulture, $"{name}: {description}"));
    }

    // Prefer offsets that hold data over the trailing zeros.
    private static int RandomOffset(Random random, byte[] bytes)
    {
        var used = Math.Max(1, Array.FindLastIndex(bytes, static octet => octet != 0) + 1);
        return random.Next(random.Next(5) == 0 ? bytes.Length : used);
    }
}
