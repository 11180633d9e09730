namespace Raft.Simulation.Product;

internal static class FirstRelease
{
    [PayloadName("Notice")]
    internal sealed record Notice(string Key, long[] List);

    [PayloadName("Ring")]
    internal sealed record Ring(string Key, long Write, long Run) : IRaftCommand;

    internal sealed class Page : Folder;

    internal sealed class Desk : Desk<Page>
    {
        public Desk(TypedService service, Defect defect)
            : base(service, release: 0, defect) =>
            Command<Ring>((ring, context) => OnRing(ring.Key, ring.Write, ring.Run, context));

        protected override void Announce(string key, long[] list, CommandContext context) =>
            context.Send(new Notice(key, list), orderingKey: key);

        protected override IRaftCommand NewRing(string key, long write, long run) => new Ring(key, write, run);
    }
}

/// <summary>
/// Renames types and properties, adds properties to the rows, the timers and the messages, and adds a command and two indexes.
/// </summary>
internal static class SecondRelease
{
    [PayloadName("Notice")]
    internal sealed record Bulletin(string Key, [PayloadName("List")] long[] Writes, bool IsUrgent = false);

    [PayloadName("Ring")]
    internal sealed record Alarm([PayloadName("Key")] string Name, long Write, long Run, bool IsLoud = false) : IRaftCommand;

    internal sealed class Page : Folder
    {
        // A cluster may begin with this release, and then go back to the first, which has never run there. That removes the
        // property, so a later build must declare that it takes the old values back.
        [PayloadName(nameof(Label))]
        public string? Label { get; set; }
    }

    internal sealed class Desk(TypedService service, Defect defect) : LabellingDesk<Page>(service, release: 1, defect)
    {
        protected override string SetLabel(Page page, string label) => page.Label = label;
    }

    internal abstract class LabellingDesk<TPage> : Desk<TPage>
        where TPage : Folder, new()
    {
        protected LabellingDesk(TypedService service, int release, Defect defect)
            : base(service, release, defect)
        {
            Command<Alarm>((alarm, context) => OnRing(alarm.Name, alarm.Write, alarm.Run, context));
            Command<AppendLabelled, Receipt>((append, context) =>
            {
                var receipt = Append(append.Key, append.Write, context);
                var page = State.Folders[append.Key];
                page.ExpectedLabel = SetLabel(page, append.Label);
                return receipt;
            });
        }

        /// <summary>Returns the text that it has stored.</summary>
        protected abstract string SetLabel(TPage page, string label);

        protected override void Announce(string key, long[] list, CommandContext context) =>
            context.Send(new Bulletin(key, list, IsUrgent: true), orderingKey: key);

        protected override IRaftCommand NewRing(string key, long write, long run) => new Alarm(key, write, run);
    }
}

/// <summary>Changes an index, and migrates labels to tags. A tag with a suffix cannot be converted back.</summary>
internal static class ThirdRelease
{
    internal sealed record Tag(string Text, string Suffix);

    internal sealed class Page : Folder
    {
        public Tag? Tag { get; set; }
    }

    internal sealed class Desk : SecondRelease.LabellingDesk<Page>
    {
        public Desk(TypedService service, Defect defect)
            : base(service, release: 2, defect) =>
            Migrate<string, Page, SecondRelease.Page, Page>(static drawer => drawer.Folders, version: 1, Up, Down);

        protected override string SetLabel(Page page, string label)
        {
            page.Tag = new Tag(label, Random.Chance(0.1) ? "!" : string.Empty);
            return label + page.Tag.Suffix;
        }

        private static Page Up(SecondRelease.Page old) => new()
        {
            Writes = old.Writes,
            Timers = old.Timers,
            ExpectedLabel = old.ExpectedLabel,
            Tag = old.Label is null ? null : new Tag(old.Label, string.Empty),
        };

        private static SecondRelease.Page Down(Page page) =>
            new() { Writes = page.Writes, Timers = page.Timers, ExpectedLabel = page.ExpectedLabel, Label = page.Tag?.Text };
    }
}

/// <summary>A folder of any release, as the oracle reads it.</summary>
internal sealed class AnyFolder : Folder
{
    public string? Label { get; set; }

    public ThirdRelease.Tag? Tag { get; set; }

    public bool HasExpectedLabel() => ExpectedLabel == (Tag is null ? Label : Tag.Text + Tag.Suffix);
}
