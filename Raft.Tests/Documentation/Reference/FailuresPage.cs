using System.Reflection;
using System.Xml.Linq;
using static Raft.Tests.Documentation.Reference.MarkdownText;

namespace Raft.Tests.Documentation.Reference;

/// <summary>Lists the public failures, with their outcomes and their API documentation.</summary>
internal static class FailuresPage
{
    private const string Varies = "it depends";

    public static IEnumerable<string> Generate()
    {
        var assembly = typeof(RaftFailure).Assembly;
        var members = XDocument.Load(Path.Combine(AppContext.BaseDirectory, $"{assembly.GetName().Name}.xml"))
            .Descendants("member").ToLookup(static member => member.Attribute("name")!.Value);
        var rows = assembly.GetExportedTypes()
            .Where(static type => type.IsSubclassOf(typeof(RaftFailure)) && !type.IsAbstract)
            .OrderBy(static type => type.Name, StringComparer.Ordinal)
            .Select(type => RowOf(type, members[$"T:{type.FullName}"].Single(), members[$"P:{type.FullName}.IsPermanent"]));
        return [.. Table("Failure", "Outcome", "Permanent", "Meaning"), .. rows];
    }

    private static string RowOf(Type type, XElement documentation, IEnumerable<XElement> permanence)
    {
        // Some failures decide by an index of 0 that they belong to a read.
        RaftFailure[] samples = [Create(type, number: 0), Create(type, number: 1)];
        var outcomes = samples.Select(static sample => sample.Outcome switch
        {
            RaftOutcome.NotDone => "not done",
            RaftOutcome.Done => "done",
            _ => "unknown",
        });
        var isSetBySender = type.GetConstructors().SelectMany(static constructor => constructor.GetParameters())
            .Select(static parameter => parameter.ParameterType)
            .Concat(type.GetProperties(BindingFlags.DeclaredOnly | BindingFlags.Instance | BindingFlags.NonPublic)
                .Select(static property => property.PropertyType))
            .Contains(typeof(RaftOutcome));
        var outcome = isSetBySender ? Varies : Agreed(outcomes);
        var permanent = Agreed(samples.Select(static sample => sample.IsPermanent ? "yes" : "no"));
        string[] meaning =
        [
            TextOf(documentation.Element("summary")!),
            .. documentation.Elements("param").Where(static parameter => parameter.Attribute("name")!.Value == "Outcome")
                .Select(static parameter => $"<br>`Outcome`: {TextOf(parameter)}"),
            .. permanence.Elements("summary").Select(static summary => $"<br>`IsPermanent`: {TextOf(summary)}"),
        ];
        return Row($"`{type.Name}`", outcome, permanent, string.Join(' ', meaning));

        static string Agreed(IEnumerable<string> values) => values.Distinct().ToList() is [var only] ? only : Varies;
    }

    private static RaftFailure Create(Type type, long number)
    {
        var constructor = type.GetConstructors().Single();
        var arguments = constructor.GetParameters().Select(parameter => parameter.ParameterType == typeof(long)
            ? (object)number
            : null);
        return (RaftFailure)constructor.Invoke([.. arguments]);
    }

    private static string TextOf(XElement element)
    {
        var text = string.Concat(element.Nodes().Select(static node => node switch
        {
            XElement reference when reference.Attribute("cref") is { } name => $"`{name.Value.Split('(')[0].Split('.')[^1]}`",
            XElement reference when reference.Attribute("name") is { } name => $"`{name.Value}`",
            XElement { Name.LocalName: "c" } code => $"`{code.Value}`",
            XElement emphasized => $"*{emphasized.Value}*",
            _ => Escape(((XText)node).Value),
        }));
        return string.Join(' ', text.Split([' ', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries));
    }
}
